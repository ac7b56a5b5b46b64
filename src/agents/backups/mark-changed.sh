#!/bin/bash
# Gives each file of a snapshot a new change time, unless the live volume has that file unchanged since a time.
# Arguments: the live directory, the snapshot's directory, and the time.
# shellcheck disable=SC2039,SC3040 # bash runs this script.
set -eo pipefail
cd "$2"
{
  # Twice, so that none of these entries is unique. find fails if a file vanishes.
  find "$1/data" -type f ! -newerct "$3" -printf '%i data/%P\0%i data/%P\0' 2> /dev/null || true
  find data -type f -printf '%i %p\0'
} | sort -z | uniq -zu | cut -z -d ' ' -f 2- | xargs -0r touch -hac
