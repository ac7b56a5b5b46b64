apiVersion: v1
kind: Secret
metadata: { name: password }
stringData: { value: sesame }
---
apiVersion: batch/v1
kind: Job
metadata: { name: report }
spec:
  template:
    spec:
      restartPolicy: Never
      volumes: [{ name: work, emptyDir: {} }]
      initContainers:
        - name: prepare
          image: busybox
          command: [sh, -c, "echo prepared > /work/state"]
          volumeMounts: [{ name: work, mountPath: /work }]
      containers:
        - name: report
          image: busybox
          command:
            [
              sh,
              -c,
              "echo $(cat /work/state) $PASSWORD $(cat /var/run/secrets/kubernetes.io/serviceaccount/namespace)",
            ]
          env: [{ name: PASSWORD, valueFrom: { secretKeyRef: { name: password, key: value } } }]
          volumeMounts: [{ name: work, mountPath: /work }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db }
spec:
  selector: { matchLabels: { app: db } }
  template:
    metadata: { labels: { app: db } }
    spec:
      containers:
        - name: db
          image: busybox
          command: [sh, -c, "echo start >> /data/starts; trap exit TERM; sleep 1d & wait"]
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 16Mi } } }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: collector }
spec:
  selector: { matchLabels: { app: collector } }
  template:
    metadata: { labels: { app: collector } }
    spec:
      containers: [{ name: collector, image: pause }]
