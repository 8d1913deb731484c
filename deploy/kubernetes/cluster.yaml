# Six nodes for `zerohop cluster create --replicas 1`. See docs/operate.md.
apiVersion: v1
kind: Service
metadata:
  name: zerohop-cluster
spec:
  clusterIP: None
  # A replica is not ready before it has synced, and its peers must find it by then.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: zerohop-cluster
  ports:
    - name: redis
      port: 6379
    - name: admin
      port: 7090
---
# The seed for clients. It lists only ready pods, so none that has lost its volume.
apiVersion: v1
kind: Service
metadata:
  name: zerohop-cluster-ready
spec:
  clusterIP: None
  selector:
    app.kubernetes.io/name: zerohop-cluster
  ports:
    - name: redis
      port: 6379
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: zerohop-cluster
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: zerohop-cluster
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zerohop-cluster
spec:
  serviceName: zerohop-cluster
  replicas: 6
  podManagementPolicy: Parallel
  # Time for clients to find a restarted pod. Only the readiness probe protects the data.
  minReadySeconds: 15
  selector:
    matchLabels:
      app.kubernetes.io/name: zerohop-cluster
  template:
    metadata:
      labels:
        app.kubernetes.io/name: zerohop-cluster
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "7090"
    spec:
      # Variables of services could be taken for ZEROHOP_ directives.
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: zerohop-cluster
      containers:
        - name: zerohop
          image: zerohop:local
          args:
            - --admin-bind
            - "* -::*"
            - --maxmemory
            - 600mb
            - --cluster-enabled
            - "yes"
            - --cluster-announce-ip
            - $(POD_IP)
            - --cluster-announce-hostname
            - $(POD_NAME).zerohop-cluster.$(NAMESPACE).svc
            - --cluster-readiness-peers
            - zerohop-cluster.$(NAMESPACE).svc
            # Recommended, once all pods announce their names and all clients can resolve them:
            # - --cluster-preferred-endpoint-type
            # - hostname
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: ZEROHOP_REQUIREPASS
              valueFrom:
                secretKeyRef:
                  name: zerohop
                  key: password
            - name: ZEROHOP_MASTERAUTH
              valueFrom:
                secretKeyRef:
                  name: zerohop
                  key: password
            - name: ZEROHOP_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: zerohop
                  key: password
          ports:
            - name: redis
              containerPort: 6379
            - name: bus
              containerPort: 16379
            - name: admin
              containerPort: 7090
          readinessProbe:
            httpGet:
              path: /readyz/copy
              port: admin
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            httpGet:
              path: /livez
              port: admin
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests:
              cpu: "1"
              memory: 1Gi
            limits:
              cpu: "2"
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 5Gi
