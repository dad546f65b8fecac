# The smallest useful deployment: one web server behind a URL.
#   iono deploy examples/hello.yaml
version: "1.0"

services:
  hello:
    image: ionosphere/hello:demo
    pull_policy: IfNotPresent
    env:
      - NONCE=hello-ionosphere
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
          size: 64Mi
        storage:
          size: 128Mi
  placement:
    anywhere:
      pricing:
        hello:
          amount: 1.5 # dollars per hour and replica, at most, with the provider's gas

deployment:
  hello:
    anywhere:
      profile: hello
      count: 1
