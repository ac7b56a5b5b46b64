import type { Case } from "../case.ts";

const PROJECT = `export COMPOSE_PROJECT_NAME=demo COMPOSE_PROGRESS=quiet COMPOSE_MENU=false
cat > compose.yaml <<'END'
services:
  site:
    image: busybox
    init: true
    command: sh -c 'echo serving; echo $$PAGE > /www/index.html; exec httpd -f -p 80 -h /www'
    environment: { PAGE: "\${PAGE:-first}" }
    volumes: [/www]
    configs: [{ source: note, target: /etc/note }]
    healthcheck: { test: wget -qO- localhost, interval: 200ms, retries: 100 }
  client:
    image: busybox
    command: sh -c 'wget -qO- site; exit 7'
    depends_on: { site: { condition: service_healthy } }
configs:
  note: { content: "inline config" }
END`;

export const cases: Case[] = [
  {
    name: "up in the foreground waits for a healthy dependency and passes on an exit code",
    script: `${PROJECT}
      docker compose up --exit-code-from client > log 2>&1; echo "exit $?"
      grep -E 'serving|first' log | tr -s ' ' | sort
      docker compose ps -a --format '{{.Service}} {{.State}} {{.ExitCode}}'
      docker compose down -v; docker ps -aq; docker volume ls -q`,
  },
  {
    name: "scale, ps, logs, exec, run, and recreate on change with the anonymous volume",
    script: `${PROJECT}
      docker compose up -d --wait --scale site=2 site
      docker compose ps --format '{{.Name}} {{.State}} {{.Health}}'
      docker compose logs site | sort
      docker compose exec -T --index 1 site sh -c 'cat /etc/note; echo; echo kept > /www/kept'
      echo piped | docker compose run --rm -T --no-deps client sh -c 'cat; wget -qO- site'
      old=$(docker inspect -f '{{.Id}}' demo-site-1)
      PAGE=second docker compose up -d --wait --scale site=1 site
      [ "$old" != "$(docker inspect -f '{{.Id}}' demo-site-1)" ] && echo recreated
      docker compose exec -T site cat /www/index.html /www/kept
      docker compose ls --format json | sed 's/,"ConfigFiles.*//'
      docker compose down -v; docker ps -aq; docker network ls --format '{{.Name}}' --filter name=demo`,
  },
];
