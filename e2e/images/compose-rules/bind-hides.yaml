# A bind mount hides the image's files.
services:
  app:
    image: ionosphere/compose-rules:test
    cpus: 0.1
    mem_limit: 64m
    volumes: ["./site:/site:ro"]
