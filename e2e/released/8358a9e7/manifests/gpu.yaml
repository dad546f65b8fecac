# A language model on one A100 with 80 GiB, shared memory for its workers, weights on a volume that survives updates.
version: "1.0"

services:
  model:
    image: vllm/vllm-openai:v0.6.2
    args:
      - --model
      - Qwen/Qwen2.5-32B-Instruct-AWQ
    ready:
      path: /health
      within: 30m # to fetch and load the weights
    secrets:
      - name: api-key
        file: ./secrets/api-key.txt
        env: VLLM_API_KEY
    expose:
      - port: 8000
        as: 80
        http_options:
          max_body_size: 33554432 # prompts with pictures
          read_timeout: 600000 # milliseconds; long answers
        to:
          - global: true
    params:
      storage:
        shm:
          mount: /dev/shm
        weights:
          mount: /root/.cache/huggingface

profiles:
  name: model
  mode: provider
  duration: 12h
  compute:
    model:
      resources:
        cpu:
          units: 8
        memory:
          size: 64Gi
        storage:
          - size: 20Gi
          - name: weights
            size: 200Gi
            attributes:
              persistent: true
              class: nvme
          - name: shm
            size: 8Gi # within the 64 GiB of memory
            attributes:
              class: ram
              persistent: false
        gpu:
          units: 1
          attributes:
            vendor:
              nvidia:
                - model: a100
                  ram: 80Gi
  placement:
    anywhere:
      pricing:
        model:
          token: USDC
          amount: 1.6

deployment:
  model:
    anywhere:
      profile: model
      count: 1
