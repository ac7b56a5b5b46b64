# Data-parallel training that resumes from its checkpoint. Run it as a gang: torchrun train.py CHECKPOINT
import os
import sys
import time

import torch
import torch.distributed as dist
from torch.nn.parallel import DistributedDataParallel

path, epochs = sys.argv[1], int(os.environ.get("EPOCHS", "1000"))
device = torch.device(f"cuda:{os.environ['LOCAL_RANK']}" if torch.cuda.is_available() else "cpu")
dist.init_process_group("nccl" if device.type == "cuda" else "gloo")
rank = dist.get_rank()

model, first = torch.nn.Linear(1, 1, bias=False).to(device), 0
if os.path.exists(path):
    checkpoint = torch.load(path, map_location=device)
    model.load_state_dict(checkpoint["model"])
    first = checkpoint["epochs"]
print(f"rank {rank} of {dist.get_world_size()} starts at epoch {first}")

parallel = DistributedDataParallel(model)
optimizer = torch.optim.SGD(parallel.parameters(), lr=0.25)
# Each rank has other data, so the weight approaches the mean of the ranks only if they exchange gradients.
inputs, targets = torch.ones(1, device=device), torch.full((1,), float(rank), device=device)
for epoch in range(first, epochs):
    time.sleep(0.2)  # stands for real work
    optimizer.zero_grad()
    torch.nn.functional.mse_loss(parallel(inputs), targets).backward()
    optimizer.step()
    if rank == 0:
        # The rename is atomic, so a kill never leaves half a checkpoint.
        partial = f"{path}.{os.environ.get('TEPUI_ATTEMPT', 'new')}"
        torch.save({"model": model.state_dict(), "epochs": epoch + 1}, partial)
        os.replace(partial, path)
        print(f"saved epoch {epoch + 1}")

print(f"rank {rank} has the weight {model.weight.item():.2f}")
dist.destroy_process_group()
