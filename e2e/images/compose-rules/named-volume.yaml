# A named volume begins with the image's files and their owner.
services:
  app:
    image: ionosphere/compose-rules:test
    cpus: 0.1
    mem_limit: 64m
    volumes: ["data:/data"]
volumes:
  data: {x-size: 64m}
