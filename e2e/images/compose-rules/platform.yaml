# An image that is built here arrives as the build for the provider's processor.
services:
  app:
    build: built
    cpus: 0.1
    mem_limit: 64m
