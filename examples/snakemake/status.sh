#!/bin/sh
# Prints running, success or failed for a run's id, from the files of sidecar.py.
file="$SNAKEMAKE_CLUSTER_SIDECAR_VARS/runs/$1"
# Creating the file tells the sidecar about a run that Snakemake has resumed.
: >>"$file"
read -r state <"$file" || state=running
echo "$state"
