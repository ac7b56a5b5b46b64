// The structure of a kubeconfig with one context.

export function singleKubeconfig(name: string, cluster: object, user: object, userName = name): object {
  return {
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name, cluster }],
    users: [{ name: userName, user }],
    contexts: [{ name, context: { cluster: name, user: userName } }],
    "current-context": name,
  };
}
