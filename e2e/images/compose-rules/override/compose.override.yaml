services:
  app:
    environment: {STAGE: development}
