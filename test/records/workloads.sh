# Makes a `tepui up` cluster write its kinds of records. A request that an older release refuses is skipped.
api() { curl -sS -o /tmp/response -w "%{http_code} $1 $2\n" -X "$1" -H 'Content-Type: application/json' "$API$2" -d "${3:-}"; }
docker() { timeout 20 docker "$@"; }
SIZE='"cpus":0.02,"mem":32'

api POST /v2/groups '{"id":"/shop","apps":[
  {"id":"web",'$SIZE',"cmd":"sleep 600","env":{"A":"b"},"labels":{"team":"shop"},"dependencies":["/shop/db"],
   "constraints":[["hostname","UNIQUE"]],"portDefinitions":[{"port":0,"name":"http"}],"resourceLimits":{"cpus":"unlimited"},
   "healthChecks":[{"protocol":"COMMAND","command":{"value":"true"},"intervalSeconds":2,"timeoutSeconds":1,"delaySeconds":0}]},
  {"id":"db",'$SIZE',"cmd":"sleep 600","role":"shop",
   "container":{"type":"MESOS","volumes":[{"containerPath":"data","mode":"RW","persistent":{"size":10}}]}}]}'
api POST /v2/apps '{"id":"/crash",'$SIZE',"cmd":"exit 3","backoffSeconds":60}'
api POST /v2/apps '{"id":"/legacy",'$SIZE',"instances":0,"uris":["file:///etc/hosts"],"readinessChecks":[{"portName":"http"}],
  "container":{"docker":{"image":"busybox","network":"BRIDGE","portMappings":[{"containerPort":80,"name":"http"}]}}}'
api POST /v2/apps '{"id":"/infinite","cmd":"true","instances":0,"backoffFactor":1e999}'
api POST /v2/apps '{"id":"/large","cmd":"true","instances":0,"env":{"A":"'"$(printf %0110000d 0)"'"}}'
api POST /v2/apps '{"id":"/image",'$SIZE',"cmd":"sleep 600","container":{"docker":{"image":"busybox"}},
  "configs":[{"containerPath":"/etc/motd","content":"hello"}],"autoscaling":{"maxInstances":2,"targetCpuPercent":80}}'
api POST /v2/apps '{"id":"/ceph","cmd":"true","instances":0,
  "container":{"type":"MESOS","volumes":[{"name":"ceph","containerPath":"data","driver":"rbd","size":"1G"}]}}'
api POST /v2/pods '{"id":"/pod","volumes":[{"name":"tmp"}],"containers":[{"name":"a","resources":{'$SIZE'},
  "exec":{"command":{"shell":"sleep 600"}},"endpoints":[{"name":"http","hostPort":0}],"volumeMounts":[{"name":"tmp","mountPath":"tmp"}]}]}'

api POST /v1/jobs '{"id":"first","run":{'$SIZE',"disk":0,"cmd":"true"}}'
api POST /v1/jobs '{"id":"second","dependencies":[{"id":"first"}],"run":{'$SIZE',"disk":0,"cmd":"exit 1","restart":{"policy":"ON_FAILURE","retries":1}}}'
api POST /v1/jobs '{"id":"ceph","run":{'$SIZE',"disk":0,"cmd":"true","volumes":[{"name":"ceph","containerPath":"data","driver":"rbd"}]}}'
api POST /v1/jobs/first/schedules '{"id":"nightly","cron":"0 3 * * *"}'
api POST /v1/jobs/first/runs
api POST /v1/scheduler/iso8601 '{"name":"chronos","command":"true","schedule":"R1//PT1H",'$SIZE'}'
api POST /v2/releases '{"application":"/site","expiresAfterSeconds":3600,"jobs":[{"id":"site.report","run":{'$SIZE',"cmd":"true"}}],
  "services":[{"kind":"app","body":{"id":"/site/web","cmd":"true","instances":0}}]}'

if [ -S "${DOCKER_HOST#unix://}" ]; then
  held=$(tepui job submit --cpus 64 --time-limit 5m -- true) && tepui job hold "$held" && tepui job submit --after "$held" -- true
  tepui namespace create team
  api POST /v2/kubernetes '{"name":"dev"}'
  docker network create --label a=b back
  docker network create --subnet 172.30.0.0/24 fixed
  docker volume create data
  docker run -d --name web --network back --network-alias www -p 8081:80 -v data:/data --tmpfs /run --restart always \
    --memory 64m --ulimit nofile=100 --health-cmd true --health-interval 1s busybox sleep 600
  docker run --rm --mount type=volume,target=/data busybox false
  curl -sS --unix-socket "${DOCKER_HOST#unix://}" -H 'Content-Type: application/json' localhost/containers/create \
    -d '{"Image":"busybox","Cmd":["true"],"HostConfig":{"PortBindings":{"80/tcp":null}}}'
  echo a | docker secret create key -
  echo b | docker config create settings -
  docker service create -d --name api --secret key --config settings -p 8082:80 --limit-memory 64m --stop-grace-period 0s busybox sleep 600
  docker service update -d --env-add A=b api
  docker node ls
  docker stop -t 1 web
  docker rm web
  docker network rm back
  timeout 5 tepui kubernetes kubeconfig dev > /dev/null
fi
sleep 8
api DELETE '/v2/apps/crash?force=true'
sleep 1
