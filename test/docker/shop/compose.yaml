services:
  proxy:
    build: ./proxy
    image: shop-proxy
    ports: ["80:80"]
    depends_on: [web]
    restart: unless-stopped
  web:
    build: ./web
    image: shop-web
    environment:
      VERSION: ${VERSION:-1}
      PGPASSWORD: sesame
    depends_on: [db, cache]
    restart: unless-stopped
    deploy:
      replicas: 2
  db:
    image: postgres:17
    environment:
      POSTGRES_PASSWORD: sesame
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck:
      test: [CMD, pg_isready, --host, 127.0.0.1]
      interval: 2s
      start_period: 60s
    restart: unless-stopped
  cache:
    image: redis:7
    restart: unless-stopped
volumes:
  data:
