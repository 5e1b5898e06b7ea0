# Three nodes of Synod. operating.md#kubernetes says how to install and run them.

# Names for the nodes to find each other, before they are ready too.
apiVersion: v1
kind: Service
metadata:
  name: synod
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: synod }
  ports:
    - { name: peers, port: 7100 }
    - { name: clients, port: 7200 }
---
# One address for clients, served by the nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: synod-clients
spec:
  selector: { app: synod }
  ports:
    - { name: clients, port: 7200 }
---
# Kubernetes drains machines one at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: synod
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: synod }
---
# The budget does not cover updates, and a Parallel StatefulSet takes a pod even while another one is down.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: synod-keeps-its-majority
spec:
  paramKind: { apiVersion: apps/v1, kind: StatefulSet }
  matchConstraints:
    objectSelector:
      matchLabels: { app: synod }
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [DELETE] }
  matchConditions:
    - name: pod-is-ready
      expression: >-
        !has(oldObject.metadata.deletionTimestamp) && has(oldObject.status.conditions) &&
        oldObject.status.conditions.exists(c, c.type == "Ready" && c.status == "True")
  validations:
    - expression: >-
        has(params.metadata.deletionTimestamp) || params.status.?readyReplicas.orValue(0) >= params.spec.replicas
      message: Another node of Synod is not ready, so this one must stay. Repair or delete that pod first.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: synod-keeps-its-majority
spec:
  policyName: synod-keeps-its-majority
  # The StatefulSet in the pod's namespace.
  paramRef: { name: synod, parameterNotFoundAction: Allow }
  validationActions: [Deny]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: synod
spec:
  serviceName: synod
  replicas: 3
  # A pod is ready only with a majority, so it must not wait for the one before it.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: synod }
  template:
    metadata:
      labels: { app: synod }
    spec:
      # Otherwise Kubernetes sets variables such as SYNOD_CLIENTS_PORT, which look like settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      # The image names its user. The group lets that user write to the volume.
      securityContext:
        runAsNonRoot: true
        fsGroup: 1993
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: synod }
      containers:
        - name: synod
          image: registry.example/synod:1
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          command: [sh, -c]
          args:
            - |
                disk="$EMPTY_VOLUME"
                # Founders have nobody to ask.
                if [ "$disk" = new ]; then unset SYNOD_JOIN; fi
                if [ -e "$SYNOD_DIRECTORY/synod.db" ]; then disk=existing; fi
                exec synod serve --disk "$disk"
          env:
            # Change this to replaced after the first start.
            - { name: EMPTY_VOLUME, value: new }
            - name: SYNOD_NODE
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: SYNOD_MEMBERS
              value: >-
                synod-0=synod-0.synod:7100:7200,
                synod-1=synod-1.synod:7100:7200,
                synod-2=synod-2.synod:7100:7200
            # A further pod asks these nodes for the members, and commands in a pod call them.
            - { name: SYNOD_JOIN, value: "synod-0.synod:7200,synod-1.synod:7200,synod-2.synod:7200" }
            - { name: SYNOD_NODES, value: "synod-0.synod:7200,synod-1.synod:7200,synod-2.synod:7200" }
            - name: SYNOD_SECRET
              valueFrom: { secretKeyRef: { name: synod, key: secret } }
            - name: SYNOD_TOKEN
              valueFrom: { secretKeyRef: { name: synod, key: token } }
            - name: SYNOD_OPERATOR_TOKEN
              valueFrom: { secretKeyRef: { name: synod, key: operator-token } }
            - { name: SYNOD_CLUSTER, value: payments }
            - { name: SYNOD_PARTITION, value: "0" }
            - { name: SYNOD_DIRECTORY, value: /data/synod }
            - { name: SYNOD_LISTEN, value: 0.0.0.0 }
            - { name: SYNOD_LOG, value: json }
            # The heap in MiB: three quarters of the memory below. The image for Node sets its own.
            - name: DENO_V8_FLAGS
              value: --max-semi-space-size=16,--heap-growing-percent=50,--no-incremental-marking-task,--no-turboshaft-loop-unrolling,--always-osr-from-maglev,--max-old-space-size=3072
          resources:
            # No limit on the processor: a throttled leader misses its heartbeats.
            requests: { cpu: "1", memory: 4Gi }
            limits: { memory: 4Gi }
          ports:
            - { name: peers, containerPort: 7100 }
            - { name: clients, containerPort: 7200 }
          # A node checks its whole disk before it serves.
          startupProbe:
            httpGet: { path: /health, port: clients }
            periodSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: { path: /health, port: clients }
            timeoutSeconds: 5
          # Updates and drains take the next pod once this one is ready, so it must vote by then.
          readinessProbe:
            httpGet: { path: "/ready?vote", port: clients }
            periodSeconds: 5
            # A node takes up to 2 seconds to say that it is not ready.
            timeoutSeconds: 3
          volumeMounts:
            - { name: data, mountPath: /data }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
