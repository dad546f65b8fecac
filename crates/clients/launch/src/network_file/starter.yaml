# A first deployment: one small web server behind a URL.
version: "1.0"

services:
  hello:
    image: "STARTER_IMAGE"
    pull_policy: IfNotPresent
    expose:
      - port: 8080 # the container listens here
        as: 80 # 80 and global: reached by URL
        to:
          - global: true

profiles:
  name: hello
  mode: provider
  duration: 2h
  compute:
    hello:
      resources:
        cpu:
          units: 0.25
        memory:
          size: 128Mi
        storage:
          size: 128Mi
  placement:
    anywhere:
      pricing:
        hello:
          amount: 1.5 # dollars an hour, at most

deployment:
  hello:
    anywhere:
      profile: hello
      count: 1
