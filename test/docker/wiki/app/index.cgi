#!/bin/sh
. /etc/wiki/settings
export PGPASSWORD="$(cat /run/secrets/db_password)"
page=$(psql --host db --username postgres --quiet --tuples-only --no-align \
  --command 'update pages set views = views + 1 returning title, views')
printf 'Content-Type: text/plain\r\n\r\n%s %s as %s\n' "$title" "$page" "$(id -un)"
