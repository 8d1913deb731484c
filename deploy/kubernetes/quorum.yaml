# Three members that elect a primary and answer Sentinel clients. See docs/operate.md.
apiVersion: v1
kind: Service
metadata:
  name: zerohop
spec:
  clusterIP: None
  # A replica is not ready before it has synced, and its peers must find it by then.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: zerohop
  ports:
    - name: redis
      port: 6379
    - name: admin
      port: 7090
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: zerohop
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: zerohop
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zerohop
spec:
  serviceName: zerohop
  replicas: 3
  podManagementPolicy: Parallel
  # Time for clients to find a restarted pod. Only the readiness probe protects the data.
  minReadySeconds: 15
  selector:
    matchLabels:
      app.kubernetes.io/name: zerohop
  template:
    metadata:
      labels:
        app.kubernetes.io/name: zerohop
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
              app.kubernetes.io/name: zerohop
      containers:
        - name: zerohop
          image: zerohop:local
          args:
            - --admin-bind
            - "* -::*"
            - --maxmemory
            - 600mb
            - --quorum-node-id
            - $(POD_NAME)
            - --quorum-peers
            - >-
              zerohop-0@zerohop-0.zerohop.$(NAMESPACE).svc:6379,
              zerohop-1@zerohop-1.zerohop.$(NAMESPACE).svc:6379,
              zerohop-2@zerohop-2.zerohop.$(NAMESPACE).svc:6379
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: ZEROHOP_REQUIREPASS
              valueFrom:
                secretKeyRef:
                  name: zerohop
                  key: password
            - name: ZEROHOP_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: zerohop
                  key: password
            - name: ZEROHOP_QUORUM_SECRET
              valueFrom:
                secretKeyRef:
                  name: zerohop
                  key: quorum-secret
          ports:
            - name: redis
              containerPort: 6379
            - name: quorum
              containerPort: 6579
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
