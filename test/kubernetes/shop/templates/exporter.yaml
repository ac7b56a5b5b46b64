apiVersion: apps/v1
kind: DaemonSet
metadata: { name: exporter }
spec:
  selector: { matchLabels: { app: exporter } }
  template:
    metadata: { labels: { app: exporter } }
    spec:
      tolerations: [{ operator: Exists, effect: NoSchedule }]
      containers:
        - name: exporter
          image: busybox
          workingDir: /tmp
          command: [sh, -c, "echo up > index.html; trap exit TERM; httpd -f -p 9100 & wait"]
          ports: [{ containerPort: 9100, hostPort: 9100 }]
