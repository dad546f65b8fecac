# A name with an underscore resolves.
services:
  app:
    image: ionosphere/compose-rules:test
    cpus: 0.1
    mem_limit: 64m
    expose: []
  my_db:
    image: ionosphere/compose-rules:test
    cpus: 0.1
    mem_limit: 64m
    environment: {NONCE: database}
    expose: [8080]
