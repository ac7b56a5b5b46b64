apiVersion: v1
kind: Pod
metadata:
  name: {{ .Release.Name }}-test
  annotations: { helm.sh/hook: test }
spec:
  restartPolicy: Never
  containers:
    - name: wget
      image: busybox
      command: [sh, -c, "until timeout 3 wget -qO- {{ .Release.Name }} | grep '{{ .Values.greeting }}'; do sleep 1; done"]
