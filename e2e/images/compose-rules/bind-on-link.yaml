# A bind mount on a symbolic link hides the link's destination.
services:
  app:
    image: ionosphere/compose-rules:test
    cpus: 0.1
    mem_limit: 64m
    volumes: ["./site:/linked:ro"]
