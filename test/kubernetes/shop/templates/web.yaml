# The web tier: an Ingress, an autoscaler and a disruption budget. Its page /cgi-bin/db comes from a database replica.
apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      terminationGracePeriodSeconds: 5
      containers:
        - name: web
          image: busybox
          workingDir: /tmp
          command:
            - sh
            - -c
            - |
              mkdir cgi-bin; echo {{ .Release.Name }} > index.html
              printf '#!/bin/sh\necho; timeout 3 wget -qO- $QUERY_STRING.db:8080\n' > cgi-bin/db; chmod +x cgi-bin/db
              httpd -p 8080; while :; do :; done
          resources: { requests: { cpu: 10m }, limits: { cpu: 30m, memory: 32Mi } }
          readinessProbe: { httpGet: { port: 8080 }, periodSeconds: 2, timeoutSeconds: 5 }
---
apiVersion: v1
kind: Service
metadata: { name: web }
spec: { selector: { app: web }, ports: [{ port: 80, targetPort: 8080 }] }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: web }
spec: { selector: { matchLabels: { app: web } }, minAvailable: 1 }
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: { name: web }
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: web }
  maxReplicas: 2
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: { name: web }
spec:
  rules:
    - http:
        paths: [{ path: /, pathType: Prefix, backend: { service: { name: web, port: { number: 80 } } } }]
