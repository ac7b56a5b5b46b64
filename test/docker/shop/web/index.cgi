#!/bin/sh
sql() { psql --host db --username postgres --quiet --tuples-only --no-align --command "$1"; }
if rows=$(sql 'create table if not exists visits (); insert into visits default values; select count(*) from visits') &&
  redis-cli -e -h cache incr visits > /dev/null
then printf 'Content-Type: text/plain\r\n\r\nversion %s, visit %s\n' "$VERSION" "$rows"
else printf 'Status: 500 Error\r\n\r\n'
fi
