version: "1.0"
services: {"0": {image: x}}
profiles:
  duration: 1s
  compute: {c: {resources: {cpu: {units: 0.001}, memory: {size: 1}, storage: {size: 1}}}}
  placement: {p: {pricing: {c: {denom: A, amount: 1}}}}
deployment: {"0": {p: {profile: c, count: 1}}}
