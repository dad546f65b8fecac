---
version: "2.0"

services:
  api:
    image: ghcr.io/someone/api:latest
    env:
      - PORT=8000
    command:
      - "sh"
      - "-c"
      - |
        echo ready
        exec api --port 8000
    expose:
      - port: 8000
        as: 80
        to:
          - global: true
      - port: 8443
        proto: tcp
        to:
          - global: true
  worker:
    image: ghcr.io/someone/worker
    args: [--threads, "4"]
    expose:
      - port: 7000
        to:
          - service: api
            global: false
profiles:
  compute:
    api:
      resources:
        cpu:
          units: 100m
        memory:
          size: 134217728
        storage:
          size: 512Mi
    worker:
      resources:
        cpu:
          units: 2
        memory:
          size: 1.5Gi
        storage:
          - size: 2G
        gpu:
          units: 1
          attributes:
            vendor:
              nvidia:
  placement:
    dcloud:
      attributes:
        host: akash
        region: us-west
      signedBy:
        anyOf: []
      pricing:
        api:
          denom: uakt
          amount: 1000
        worker:
          denom: uakt
          amount: 2500.5
deployment:
  api:
    dcloud:
      profile: api
      count: 2
  worker:
    dcloud:
      profile: worker
      count: 1
...
