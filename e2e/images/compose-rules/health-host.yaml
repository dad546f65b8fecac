# A health check sends the host of its URL.
services:
  app:
    image: ionosphere/compose-rules:test
    cpus: 0.1
    mem_limit: 64m
    command: nc -ll -p 8080 -e /picky-answer
    expose: [8080]
    healthcheck: {test: "wget -qO- http://localhost:8080/", interval: 1s}
