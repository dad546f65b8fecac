# The override file beside this one is not read, and a warning says so.
services:
  app:
    image: ionosphere/compose-rules:test
    cpus: 0.1
    mem_limit: 64m
    environment: {STAGE: production}
