# Objects that need the add-ons: an autoscaler for a busy pod, and routes to a Kubernetes Service and to a Tepui service.
apiVersion: apps/v1
kind: Deployment
metadata: { name: busy }
spec:
  selector: { matchLabels: { app: busy } }
  template:
    metadata: { labels: { app: busy } }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: busy
          image: busybox
          command: [sh, -c, "while :; do :; done"]
          resources: { requests: { cpu: 10m }, limits: { cpu: 30m, memory: 32Mi } }
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: { name: busy }
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: busy }
  maxReplicas: 2
---
apiVersion: v1
kind: Service
metadata: { name: shop }
spec: { type: ExternalName, externalName: shop.platform.svc.mesos, ports: [{ port: 80 }] }
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: { name: site }
spec:
  rules:
    - host: web.example.com
      http:
        paths: [{ path: /, pathType: Prefix, backend: { service: { name: web, port: { number: 8081 } } } }]
    - host: shop.example.com
      http:
        paths: [{ path: /, pathType: Prefix, backend: { service: { name: shop, port: { number: 80 } } } }]
