#!/bin/sh
# Stops the runs with these ids. Snakemake kills this script after 2 s, so it does not wait for the tasks to exit.
exec tepui job stop --detach "$@" >/dev/null
