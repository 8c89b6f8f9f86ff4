# Like deployment.yaml, but for majority locks: Kubernetes never runs a fourth member.
# A StatefulSet needs neither the strategy nor the tolerations, because it replaces a pod only after
# that pod has ended.
apiVersion: v1
kind: Service
metadata:
  name: web-gossip
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: web }
  ports:
    - { name: udp-gossip, port: 7000, protocol: UDP }
    - { name: tcp-gossip, port: 7000, protocol: TCP }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: web
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: web } }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 3
  # The default surge would add a fourth pod. To keep a surge of one, run four replicas and pass 5.
  strategy:
    rollingUpdate: { maxSurge: 0, maxUnavailable: 1 }
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      terminationGracePeriodSeconds: 30
      # By default, Kubernetes replaces the pods of an unreachable or unready host after five minutes,
      # although they may still run.
      tolerations:
        - { key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute }
        - { key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute }
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: web } }
      containers:
        - name: web
          image: registry.example/web:1
          env:
            - { name: MAJORITY_OF, value: "3" }
            - name: CLUSTER_KEY
              valueFrom: { secretKeyRef: { name: grapevine, key: cluster.key } }
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
          readinessProbe:
            httpGet: { path: /ready, port: 7000 }
            periodSeconds: 2
          livenessProbe:
            httpGet: { path: /live, port: 7000 }
          resources:
            requests: { cpu: 50m, memory: 64Mi }
