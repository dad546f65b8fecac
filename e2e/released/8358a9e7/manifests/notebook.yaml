# JupyterLab with its work on a volume. `iono port-forward LEASE 8888` and `iono ssh LEASE` reach it without the URL.
version: "1.0"

services:
  notebook:
    image: quay.io/jupyter/scipy-notebook:2024-12-23
    init: true
    ready:
      path: /api
    stop_grace: 2m
    secrets:
      - name: token
        file: ./secrets/jupyter-token.txt
        env: JUPYTER_TOKEN
    expose:
      - port: 8888
        as: 80
        http_options:
          max_body_size: 104857600 # notebooks of 100 MiB
          read_timeout: 600000 # milliseconds
        to:
          - global: true
    params:
      storage:
        work:
          mount: /home/jovyan/work

profiles:
  name: notebook
  mode: provider
  duration: 8h
  compute:
    notebook:
      resources:
        cpu:
          units: 2
        memory:
          size: 8Gi
        storage:
          - size: 10Gi
          - name: work
            size: 20Gi
            attributes:
              persistent: true
  placement:
    anywhere:
      pricing:
        notebook:
          token: USDC
          amount: 0.4

deployment:
  notebook:
    anywhere:
      profile: notebook
      count: 1
