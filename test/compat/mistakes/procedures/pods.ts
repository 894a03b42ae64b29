/** The procedures of docs/operate/kubernetes.md. */
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { backupFolder } from './disasters.js'
import { type Operator, Refusal } from './operator.js'
import { type Procedure, procedure } from './procedure.js'
import { createAuthority, StatefulSet } from './stateful-set.js'

function unpause(set: StatefulSet): Promise<void> {
  set.setValues({ paused: [] })
  return set.reconcile()
}

function recoverOnLast(set: StatefulSet): Promise<void> {
  return set.operator.confirm('recover-quorum --lost 0,1', set.configFile(2))
}

async function recoverLostQuorum(set: StatefulSet): Promise<void> {
  set.setValues({ paused: [2] })
  await set.deletePods(2)
  set.deleteClaims(0, 1)
  await set.deletePods(0, 1)
  await recoverOnLast(set)
  await unpause(set)
}

function restore(set: StatefulSet, id: number): Promise<string> {
  const line = `restore --brokers 0,1,2 --label today ${id === 0 ? '--standalone' : '--no-initial-controllers'}`
  return set.operator.ottla(line, backupFolder(set.operator), '--config', set.configFile(id))
}

async function reinstallPaused(set: StatefulSet): Promise<void> {
  await set.operator.destroy(...set.ids)
  set.setValues({ paused: set.ids })
  await set.reconcile()
}

/** `kubectl delete pod --all --force`: afterwards all pods have the same Secrets. */
async function restartAll(set: StatefulSet): Promise<void> {
  await set.operator.site.kill()
  await set.reconcile()
}

async function changeTlsSecret(set: StatefulSet, secrets: Readonly<Record<string, string>>): Promise<void> {
  const { nodes } = set.operator.site
  const logged = nodes.map(({ output }) => output.length)
  set.setSecrets(secrets)
  await set.operator.waitFor('the reload', async () =>
    nodes.every(({ output }, at) => output.includes('reloaded the TLS stores', logged[at])),
  )
}

export const podProcedures: readonly Procedure[] = [
  procedure({
    name: 'pods: upgrade',
    sections: ['kubernetes.md: Rolling upgrades'],
    prepare: operator => StatefulSet.install(operator),
    steps: {
      'replace pod 2': set => set.deletePods(2),
      'wait for pod 2': set => set.waitUntilReady(2),
      'replace pod 1': set => set.deletePods(1),
      'wait for pod 1': set => set.waitUntilReady(1),
      'replace pod 0': set => set.deletePods(0),
    },
    mistakes: [{ leftOut: 'wait for pod 2' }, { swapped: ['wait for pod 2', 'replace pod 0'] }],
    resume: unpause,
  }),

  procedure({
    name: 'pods: replace a broken pod, then the others',
    sections: ['kubernetes.md: While a pod is down', 'kubernetes.md: A first install with wrong values'],
    async prepare(operator: Operator) {
      const set = await StatefulSet.install(operator)
      set.setValues({ paused: [0] })
      await set.deletePods(0)
      return set
    },
    steps: {
      'correct the values': set => set.setValues({ paused: [] }),
      'replace pod 0': set => set.deletePods(0),
      'replace all pods': set => set.rollOut(),
    },
    mistakes: [{ leftOut: 'correct the values' }, { swapped: ['correct the values', 'replace all pods'] }],
    resume: unpause,
  }),

  procedure({
    name: 'pods: scale down',
    sections: ['kubernetes.md: Adding and removing nodes'],
    async prepare(operator: Operator) {
      const set = await StatefulSet.install(operator, { replicas: 4 })
      await operator.createSolo(4)
      return set
    },
    steps: {
      'run the Job': set => set.runShrinkJob(3),
      'lower replicas': set => {
        set.setValues({ replicas: 3 })
        return set.reconcile()
      },
      'check that the node has left': async ({ operator }) => {
        const plan = await operator.ottla('cluster remove 3 --dry-run')
        if (!plan.includes('The cluster has no node 3.')) throw new Refusal(plan)
      },
      'delete the claim': set => set.deleteClaims(3),
    },
    mistakes: [{ leftOut: 'run the Job' }, { swapped: ['run the Job', 'lower replicas'] }],
    resume: set => {
      set.setValues({ replicas: 4 })
      return set.reconcile()
    },
  }),

  procedure({
    name: 'pods: replace two volumes in turn',
    sections: ['kubernetes.md: Repairs', 'kubernetes.md: A lost volume'],
    prepare: operator => StatefulSet.install(operator),
    steps: {
      'delete claim 0': set => set.deleteClaims(0),
      'delete pod 0': set => set.deletePods(0),
      'wait for pod 0': set => set.waitUntilReady(0),
      'delete claim 1': set => set.deleteClaims(1),
      'delete pod 1': set => set.deletePods(1),
      'wait for pod 1': set => set.waitUntilReady(1),
    },
    mistakes: [{ leftOut: 'wait for pod 0' }, { swapped: ['delete claim 0', 'delete pod 0'] }],
    resume: unpause,
    lastResort: recoverLostQuorum,
  }),

  procedure({
    name: 'pods: a lost quorum',
    sections: ['kubernetes.md: A lost quorum'],
    async prepare(operator: Operator) {
      const set = await StatefulSet.install(operator)
      await operator.waitUntilInSync()
      await operator.destroy(0, 1)
      await set.reconcile()
      return set
    },
    steps: {
      pause: set => set.setValues({ paused: [2] }),
      'delete pod 2': set => set.deletePods(2),
      'replace the lost volumes': set => {
        set.deleteClaims(0, 1)
        return set.deletePods(0, 1)
      },
      recover: recoverOnLast,
      unpause,
    },
    mistakes: [{ leftOut: 'recover' }, { swapped: ['pause', 'delete pod 2'] }],
    resume: unpause,
    lastResort: recoverLostQuorum,
  }),

  procedure({
    name: 'pods: restore',
    sections: ['kubernetes.md: Tiered storage and backups'],
    async prepare(operator: Operator) {
      const set = await StatefulSet.install(operator)
      await operator.ottla('backup', backupFolder(operator))
      await operator.destroy(...set.ids)
      operator.areClientsRunning = false
      return set
    },
    steps: {
      pause: set => set.setValues({ paused: set.ids }),
      install: set => set.reconcile(),
      'restore 0': set => restore(set, 0),
      'restore 1': set => restore(set, 1),
      'restore 2': set => restore(set, 2),
      unpause,
    },
    mistakes: [{ leftOut: 'restore 0' }, { swapped: ['restore 1', 'unpause'] }],
    resume: unpause,
    async lastResort(set) {
      await reinstallPaused(set)
      for (const id of set.ids) await restore(set, id)
      await unpause(set)
    },
  }),

  procedure({
    name: 'pods: fewer volumes',
    sections: ['kubernetes.md: Larger or more volumes'],
    async prepare(operator: Operator) {
      const set = await StatefulSet.install(operator, { volumes: 2 })
      await operator.createSolo(6)
      assert.match(readdirSync(set.logDirectory(2, 1)).join(), /solo-/)
      return set
    },
    steps: {
      drain: async set => {
        for (const id of set.ids) await set.operator.confirm(`cluster drain ${id}`, '--dir', set.logDirectory(id, 1))
      },
      'lower the number': set => set.rollOut({ volumes: 1 }),
    },
    mistakes: [{ leftOut: 'drain' }, { swapped: ['drain', 'lower the number'] }],
    resume: unpause,
    lastResort: set => set.rollOut({ volumes: 2 }),
  }),

  procedure({
    name: 'pods: replace the authority',
    sections: ['kubernetes.md: Replacing the certificate authority'],
    prepare: async operator => ({ set: await StatefulSet.install(operator), next: createAuthority() }),
    steps: {
      'trust both': ({ set, next }) =>
        changeTlsSecret(set, { 'tls/ca.crt': set.authority.certificate + next.certificate }),
      'replace the key': ({ set, next }) =>
        changeTlsSecret(set, { 'tls/tls.key': next.key, 'tls/tls.crt': next.certificate }),
      'trust only the new one': ({ set, next }) => changeTlsSecret(set, { 'tls/ca.crt': next.certificate }),
    },
    mistakes: [{ leftOut: 'trust both' }, { swapped: ['replace the key', 'trust only the new one'] }],
    resume: ({ set, next }) => set.setSecrets({ 'tls/ca.crt': set.authority.certificate + next.certificate }),
    lastResort: ({ set }) => restartAll(set),
  }),

  procedure({
    name: 'pods: change the password of the nodes',
    sections: ['kubernetes.md: Changing a password'],
    prepare: operator => StatefulSet.install(operator),
    steps: {
      'log in as node2': set => set.rollOut({ nodeUser: 'node2' }),
      'change the password': set => set.setSecrets({ 'auth/node-password': 'changed' }),
      upgrade: set => set.rollOut(),
    },
    mistakes: [{ leftOut: 'log in as node2' }, { swapped: ['log in as node2', 'change the password'] }],
    resume: unpause,
    lastResort: restartAll,
  }),
]
