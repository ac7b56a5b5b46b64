# The Traefik service that the manual of 0.15 described, which must keep working.
id: /traefik
cpus: 0.5
mem: 512
constraints: [[hostname, UNIQUE]]
upgradeStrategy: { minimumHealthCapacity: 0.5, maximumOverCapacity: 0 }
requirePorts: true
portDefinitions: [{ name: http, port: 80 }, { name: https, port: 443 }]
container:
  docker: { image: "traefik:v3.8.3" }
  volumes:
    - { containerPath: /run/secrets/site.crt, secret: cert }
    - { containerPath: /run/secrets/site.key, secret: key }
secrets:
  authorization: { source: traefik/authorization }
  ca: { source: traefik/ca }
  cert: { source: traefik/cert }
  key: { source: traefik/key }
env:
  TRAEFIK_GLOBAL_CHECKNEWVERSION: "false"
  TRAEFIK_GLOBAL_SENDANONYMOUSUSAGE: "false"
  TRAEFIK_ENTRYPOINTS_WEB_ADDRESS: ":80"
  TRAEFIK_ENTRYPOINTS_WEB_HTTP_REDIRECTIONS_ENTRYPOINT_TO: websecure
  TRAEFIK_ENTRYPOINTS_WEBSECURE_ADDRESS: ":443"
  TRAEFIK_ENTRYPOINTS_WEBSECURE_HTTP_TLS: "true"
  TRAEFIK_PROVIDERS_FILE_FILENAME: /etc/traefik/tls.yml
  TRAEFIK_PROVIDERS_HTTP_ENDPOINT: https://master.mesos:5059/v2/discovery/traefik
  TRAEFIK_PROVIDERS_HTTP_HEADERS_AUTHORIZATION: { secret: authorization }
  TRAEFIK_PROVIDERS_HTTP_TLS_CA: { secret: ca }
  TRAEFIK_PROVIDERS_HTTP_POLLINTERVAL: 1s
  TRAEFIK_PROVIDERS_PROVIDERSTHROTTLEDURATION: 500ms
configs:
  - containerPath: /etc/traefik/tls.yml
    content: |
      tls:
        certificates: [{ certFile: /run/secrets/site.crt, keyFile: /run/secrets/site.key }]
