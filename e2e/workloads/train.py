"""Fits y = 3a - 2b. Each node has samples of one input only, so neither finds both weights alone."""

import os
from pathlib import Path

import torch

torch.distributed.init_process_group("gloo")
rank = torch.distributed.get_rank()
model = torch.nn.parallel.DistributedDataParallel(torch.nn.Linear(2, 1, bias=False))
optimizer = torch.optim.SGD(model.parameters(), lr=0.2)
inputs = torch.eye(2)[rank : rank + 1]
targets = inputs @ torch.tensor([[3.0], [-2.0]])
for _ in range(100):
    optimizer.zero_grad()
    torch.nn.functional.mse_loss(model(inputs), targets).backward()
    optimizer.step()
weights = " ".join(f"{weight:.1f}" for weight in model.module.weight[0].tolist())
Path(os.environ["IONO_OUT"], str(rank)).write_text(weights)
