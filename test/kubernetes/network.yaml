# Two pods on different nodes behind one Service, and a StatefulSet that runs as a user without rights to its volume.
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: echo }
spec:
  replicas: 2
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: echo } }
  template:
    metadata: { labels: { app: echo } }
    spec:
      securityContext: { runAsUser: 1000, runAsGroup: 1000, fsGroup: 2000 }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - { labelSelector: { matchLabels: { app: echo } }, topologyKey: kubernetes.io/hostname }
      containers:
        - name: echo
          image: busybox
          # The first command is the pod's first packet.
          command:
            - sh
            - -c
            - |
              cd /data
              wget -qO first web.platform.svc.mesos:8080
              hostname > index.html; echo start >> starts; touch ready
              trap exit TERM; httpd -f -p 8080 & wait
          ports: [{ containerPort: 8080, hostPort: 31990 }]
          readinessProbe: { httpGet: { path: /ready, port: 8080 }, periodSeconds: 1, failureThreshold: 1 }
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data, labels: { app: echo } }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 16Mi } } }
---
apiVersion: v1
kind: Service
metadata: { name: echo }
spec:
  selector: { app: echo }
  ports: [{ port: 80, targetPort: 8080 }]
