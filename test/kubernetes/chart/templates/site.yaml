apiVersion: v1
kind: ConfigMap
metadata: { name: {{ .Release.Name }} }
data: { index.html: {{ .Values.greeting | quote }} }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: {{ .Release.Name }} }
spec:
  replicas: {{ .Values.replicas }}
  selector: { matchLabels: { app: {{ .Release.Name }} } }
  template:
    metadata: { labels: { app: {{ .Release.Name }} } }
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: { matchLabels: { app: {{ .Release.Name }} } }
      containers:
        - name: httpd
          image: busybox
          command: [sh, -c, "echo listening; trap exit TERM; httpd -f -p 80 -h /www & wait"]
          resources: { requests: { cpu: 100m, memory: 32Mi } }
          readinessProbe: { httpGet: { port: 80 }, periodSeconds: 1, timeoutSeconds: 5 }
          volumeMounts: [{ name: pages, mountPath: /www }]
      volumes: [{ name: pages, configMap: { name: {{ .Release.Name }} } }]
---
apiVersion: v1
kind: Service
metadata: { name: {{ .Release.Name }} }
spec:
  type: NodePort
  selector: { app: {{ .Release.Name }} }
  ports: [{ port: 80, nodePort: 30080 }]
