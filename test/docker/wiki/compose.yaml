services:
  proxy:
    image: nginx:1.27
    ports: ["8080:80"]
    volumes:
      - ./nginx.conf:/etc/nginx/nginx.conf:ro
      - ./static:/srv/static:ro
      - /etc/localtime:/etc/localtime:ro
    depends_on:
      app: { condition: service_healthy }
    restart: unless-stopped
  app:
    build: ./app
    secrets: [db_password]
    configs: [{ source: settings, target: /etc/wiki/settings }]
    healthcheck: { interval: 1m, start_period: 2m, start_interval: 1s }
    depends_on:
      migrate: { condition: service_completed_successfully }
    restart: unless-stopped
  migrate:
    image: shop/web:1
    command: sh -ec 'export PGPASSWORD=$$(cat /run/secrets/db_password); for file in /migrations/*.sql; do psql -h db -U postgres -v ON_ERROR_STOP=1 -f $$file; done'
    healthcheck: { disable: true }
    volumes: ["./migrations:/migrations:ro"]
    secrets: [db_password]
    depends_on:
      db: { condition: service_healthy }
  db:
    image: postgres:17-init
    environment:
      POSTGRES_PASSWORD_FILE: /run/secrets/db_password
    secrets: [db_password]
    volumes:
      - ./init.sql:/docker-entrypoint-initdb.d/init.sql
      - ./data:/var/lib/postgresql/data
    healthcheck:
      test: [CMD, pg_isready, --host, 127.0.0.1, --username, postgres]
      interval: 1m
      start_period: 5m
      start_interval: 1s
    restart: unless-stopped
secrets:
  db_password: { file: ./secrets/db_password.txt }
configs:
  settings: { file: ./settings }
