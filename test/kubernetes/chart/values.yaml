greeting: Hello
replicas: 2
