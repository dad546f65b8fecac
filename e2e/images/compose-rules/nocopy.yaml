# With `nocopy`, a named volume begins empty.
services:
  app:
    image: ionosphere/compose-rules:test
    cpus: 0.1
    mem_limit: 64m
    volumes: ["data:/data:nocopy"]
volumes:
  data: {x-size: 64m}
