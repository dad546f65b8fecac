# The image's user can write in a bind mount of the sources.
services:
  app:
    build: built
    cpus: 0.1
    mem_limit: 64m
    volumes: ["./built/src:/site"]
