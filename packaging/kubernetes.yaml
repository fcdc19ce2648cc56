# Three servers. Set the image below, then run: kubectl apply --filename kubernetes.yaml
# Clients connect to zebu:2181. Before you change the number of servers, read docs/installation.md.
#
# Before that, create the servers' session secret. A manifest can't make one:
#   kubectl create secret generic zebu-session --from-literal session-secret="$(openssl rand -hex 32)"
apiVersion: v1
kind: Service
metadata:
  name: zebu
spec:
  selector:
    app.kubernetes.io/name: zebu
  ports:
    - {name: client, port: 2181}
---
apiVersion: v1
kind: Service
metadata:
  name: zebu-peers
spec:
  clusterIP: None
  # Servers must find each other to become ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: zebu
  ports:
    - {name: client, port: 2181}
    - {name: quorum, port: 2888}
    - {name: election, port: 3888}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: zebu
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: zebu
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zebu
spec:
  # Change ZEBU_REPLICAS with it.
  replicas: 3
  serviceName: zebu-peers
  # The first pod can't become ready without a second one.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      partition: 0
  selector:
    matchLabels:
      app.kubernetes.io/name: zebu
  template:
    metadata:
      labels:
        app.kubernetes.io/name: zebu
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # How long preStop may wait for another server. After a failed probe, that probe's own period counts.
      terminationGracePeriodSeconds: 1800
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: zebu
      containers:
        - name: zebu
          # The image of a release has this name. Load it on each node, or push it to your registry and name it here.
          image: localhost/zebu
          imagePullPolicy: IfNotPresent
          command: [/usr/bin/zebu-pod, start]
          env:
            - name: ZEBU_REPLICAS
              value: "3"
            - name: ZEBU_DOMAIN
              value: zebu-peers
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: ZOO_DATA_DIR
              value: /data
            # For a while, the name of a new pod may still have its old address.
            - name: ZOO_CFG_EXTRA
              value: quorumListenOnAllIPs=true
          ports:
            - {name: client, containerPort: 2181}
            - {name: quorum, containerPort: 2888}
            - {name: election, containerPort: 3888}
          # Without this, a rollout would stop this server while another one is down.
          lifecycle:
            preStop:
              exec:
                command: [/usr/bin/zebu-pod, may-stop]
          # The ports open when the data has been read. That may take 30 minutes.
          startupProbe:
            exec:
              command: [/usr/bin/zebu-pod, alive]
            periodSeconds: 5
            timeoutSeconds: 10
            failureThreshold: 360
            terminationGracePeriodSeconds: 10
          # It passes without a quorum, since a restart would not help then. A server that doesn't answer is killed
          # within a minute.
          livenessProbe:
            exec:
              command: [/usr/bin/zebu-pod, alive]
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 8
            terminationGracePeriodSeconds: 10
          readinessProbe:
            exec:
              command: [/usr/bin/zebu-pod, ready]
            periodSeconds: 5
            timeoutSeconds: 10
            failureThreshold: 2
          resources:
            requests: {cpu: 250m, memory: 512Mi}
            # At 80 % of a limit, a server takes no more data. The volume below is large enough for this one:
            # limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: conf, mountPath: /conf}
            - {name: session, mountPath: /secrets, readOnly: true}
      volumes:
        - {name: conf, emptyDir: {}}
        - {name: session, secret: {secretName: zebu-session, defaultMode: 0440, optional: true}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
