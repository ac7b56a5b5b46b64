// What the users do in each round. Every name is new, and everything that a round creates is finished or deleted at its end.
import { CREATE } from "../../kubernetes/cluster.ts";

const JOB_TASKS = 12;
const INSTANCES = 2;
const CONTAINERS = 4;
const PODS = 4;
/** A service's instances are replaced once. */
export const TASKS_PER_ROUND = JOB_TASKS + 2 * INSTANCES + CONTAINERS + PODS + 1;

const CURL = "curl -fsS -o /dev/null --max-time 20 --retry 30 --retry-delay 1 --retry-all-errors";
const API = `${CURL} --location-trusted --cacert $TEPUI_CA --cert $TEPUI_CERT --key $TEPUI_KEY`;

/** The container keeps the proxy of the published ports running, as --min-nodes does for the node's executor. */
export const PREPARE = `tepui docker context
  docker run -d --name resident -p 8081:80 --health-cmd true --health-interval 5s nginx
  ${CREATE} --min-nodes 1`;

/** Scripts of a namespace's developer. $NAME differs in each round. */
export const CHURN = {
  jobs: `for part in a b; do
      tepui job submit $NAME-$part --follow -n ${JOB_TASKS / 2} --image busybox --mem 32 -- echo done
    done
    tepui run --image busybox --mem 32 -- echo done`,
  services: `for version in 1 2; do
      tepui service run $NAME -n ${INSTANCES} --image nginx --mem 32 --network cluster -p 9080:80 --ingress \\
        --health-path / --health-interval 1s --env VERSION=$version
    done
    ${CURL} http://10.0.0.1:9080
    docker exec resident wget -qO- http://$NAME.platform.svc.mesos
    tepui service logs $NAME
    tepui service rm $NAME`,
  containers: `docker network create $NAME
    docker run -d --name $NAME --network $NAME -v $NAME:/data -p 8082:80 --health-cmd true --health-interval 1s nginx
    ${CURL} http://10.0.0.1:8082
    for i in $(seq ${CONTAINERS - 1}); do docker run --rm --network $NAME busybox echo done; done
    docker exec $NAME true; docker logs $NAME
    docker rm -f $NAME; docker network rm $NAME; docker volume rm $NAME`,
  pods: `kubectl create deployment $NAME --image nginx --replicas ${PODS}
    kubectl expose deployment $NAME --port 80
    kubectl rollout status deployment $NAME --timeout 300s
    kubectl logs deployment/$NAME
    kubectl delete service,deployment $NAME --cascade=foreground
    kubectl delete --raw /api/v1/namespaces/default/events`,
};

/** The admin's script, which reads what Prometheus and a dashboard would. */
export const MONITOR = `${API} 'https://10.0.0.[1-3]:5050/{metrics,state}'
  ${API} 'https://10.0.0.1:5051/{metrics,state,containers}'`;
