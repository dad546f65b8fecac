# Ollama's port is not made public, and the project reaches it.
services:
  app:
    image: ionosphere/compose-rules:test
    cpus: 0.1
    mem_limit: 64m
    expose: []
  ollama:
    image: ionosphere/compose-rules:test
    cpus: 0.1
    mem_limit: 64m
    environment: {NONCE: model, PORT: 11434}
    ports: ["11434"]
