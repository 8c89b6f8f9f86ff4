# Three pods, one of which runs a shell command. The image needs `grapevine` with encryption, and /bin/sh.
apiVersion: v1
kind: Service
metadata:
  name: cron-gossip
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: cron }
  ports:
    - { name: udp-gossip, port: 7000, protocol: UDP }
    - { name: tcp-gossip, port: 7000, protocol: TCP }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: cron
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: cron } }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: cron
spec:
  replicas: 3
  selector: { matchLabels: { app: cron } }
  template:
    metadata: { labels: { app: cron } }
    spec:
      terminationGracePeriodSeconds: 30
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: cron } }
      securityContext: { fsGroup: 65534 }
      volumes:
        - name: keys
          secret: { secretName: grapevine, defaultMode: 0440 }
      containers:
        - name: cron
          image: registry.example/cron:1
          command: [grapevine, lead]
          args:
            - --name=$(POD_NAME)
            - --advertise=$(POD_IP)
            - --label=$(POD_NAMESPACE)/cron
            - --key-file=/keys/cluster.key
            - --bind=:7000
            - --join=cron-gossip:7000
            # A new service's name can take half a minute to resolve.
            - --join-timeout=10m
            - --status-page=metrics
            - cron
            - --
            - sh
            - -c
            - while sleep 0.2; do echo "leads with epoch $GRAPEVINE_EPOCH"; done
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
          volumeMounts:
            - { name: keys, mountPath: /keys }
          readinessProbe:
            httpGet: { path: /ready, port: 7000 }
            periodSeconds: 2
          livenessProbe:
            httpGet: { path: /live, port: 7000 }
          resources:
            requests: { cpu: 50m, memory: 64Mi }
