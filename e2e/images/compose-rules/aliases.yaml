# A `container_name` and the aliases in a network resolve.
services:
  app:
    image: ionosphere/compose-rules:test
    cpus: 0.1
    mem_limit: 64m
    expose: []
  db:
    image: ionosphere/compose-rules:test
    cpus: 0.1
    mem_limit: 64m
    container_name: compose_rules_db
    networks:
      default: {aliases: [database.internal]}
    environment: {NONCE: database}
    expose: [8080]
