id: /shop
apps:
  - id: db
    cmd: trap exit TERM; httpd -f -p 5432 & wait
    container:
      docker: { image: busybox }
      volumes: [{ name: data, containerPath: /data }]
    networks: [{ name: cluster }]
    cpus: 0.3
    mem: 64
    secrets: { password: { source: shop/db-password } }
    env: { PASSWORD: { secret: password } }
    healthChecks: [{ protocol: COMMAND, command: { value: test -d /data }, intervalSeconds: 5 }]

  - id: web
    container:
      docker: { image: nginx }
      portMappings: [{ containerPort: 80, name: http }]
    networks: [{ name: cluster }]
    instances: 3
    cpus: 0.2
    mem: 64
    secrets: { password: { source: shop/db-password } }
    env: { DB: db1, PASSWORD: { secret: password } }
    configs: [{ containerPath: /etc/motd, content: hello }]
    healthChecks: [{ protocol: MESOS_HTTP, path: /, portIndex: 0, intervalSeconds: 3, delaySeconds: 1 }]
    dependencies: [/shop/db]

  - id: api
    container:
      docker: { image: nginx }
      portMappings: [{ containerPort: 80, hostPort: 0, name: http }]
    networks: [{ mode: container/bridge }]
    instances: 2
    cpus: 0.1
    mem: 64
    healthChecks: [{ protocol: HTTP, path: /, portIndex: 0, intervalSeconds: 3 }]
