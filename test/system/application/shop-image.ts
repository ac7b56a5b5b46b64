// The image of the application in docs/guides/deploying-an-application.md: a web server and a `manage.py` that use Postgres.
import type { Recipe } from "./images.ts";

/** Every request adds a row to the table that the migration has created. The response is `VERSION ROWS`. */
const PAGE = `#!/bin/sh
if rows=$(echo 'insert into visits default values; select count(*) from visits' | /app/manage.py shell)
then printf 'Content-Type: text/plain\\r\\n\\r\\n%s %s\\n' "$VERSION" "$rows"
else printf 'Status: 500 Error\\r\\n\\r\\n'
fi`;

const MANAGE = `#!/bin/sh
sql() { psql --username postgres --quiet --tuples-only --no-align --set ON_ERROR_STOP=1 "$@"; }
case $1 in
  migrate)
    [ "$VERSION" != broken ] || { echo the migration has a conflict; exit 3; }
    sql --command 'create table if not exists visits ()' && echo "migrated to $VERSION";;
  clearsessions) sql --command "select 'cleared by $VERSION'";;
  shell) sql;;
  runserver)
    [ \${#SECRET_KEY} = 64 ] || { echo invalid SECRET_KEY; exit 1; }
    trap exit TERM; httpd -f -p 8000 -h /www & wait;;
esac`;

/** The migration of the version `broken` fails. */
export function shopImage(version: string): Recipe {
  return {
    name: "shop/web",
    tag: version,
    build: "add $pg/psql",
    scripts: { "www/cgi-bin/index.cgi": PAGE, "www/health": "ok", "app/manage.py": MANAGE },
    config: {
      Cmd: ["./manage.py", "runserver"],
      Env: ["PATH=/usr/local/bin:/bin", `VERSION=${version}`],
      User: "nobody",
      WorkingDir: "/app",
    },
  };
}
