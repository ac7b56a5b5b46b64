# A Snakemake profile that runs each job as a Tepui submission. See docs/guides/snakemake.md.
executor: cluster-generic
cluster-generic-submit-cmd: submit.py
cluster-generic-status-cmd: status.sh
cluster-generic-cancel-cmd: cancel.sh
cluster-generic-sidecar-cmd: sidecar.py
cluster-generic-cancel-nargs: 500
jobs: 100
# A status check only reads a file of the sidecar.
max-status-checks-per-second: 1000
seconds-between-status-checks: 2
latency-wait: 30
default-resources:
  mem_mb: 1000
