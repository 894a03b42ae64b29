import assert from 'node:assert/strict'
import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { get } from 'node:https'
import { join } from 'node:path'
import type { SuiteContext } from '../../harness/checks.js'
import { freePort } from '../../harness/ports.js'
import { runOrThrow } from '../../harness/process.js'
import { Program } from '../../harness/program.js'
import { eventually } from '../../support/wait.js'
import { flags } from '../kubernetes/rig/daemon.js'

/** A real API server on loopback, without controllers and kubelets. It validates and stores objects. */
export class ApiServer {
  readonly kubeconfig: string
  readonly #programs: string
  readonly #folder: string

  constructor(programs: string, folder: string) {
    this.#programs = programs
    this.#folder = folder
    this.kubeconfig = join(folder, 'kubeconfig')
  }

  async start({ defer }: SuiteContext): Promise<void> {
    const path = (name: string): string => join(this.#folder, name)
    const port = await freePort(3)
    const [etcd, peers] = [`http://127.0.0.1:${port + 1}`, `http://127.0.0.1:${port + 2}`]
    const token = randomUUID()
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    writeFileSync(path('tokens.csv'), `${token},admin,admin,system:masters\n`)
    writeFileSync(path('accounts.key'), privateKey.export({ type: 'sec1', format: 'pem' }))
    const cluster = { server: `https://127.0.0.1:${port}`, 'certificate-authority': path('apiserver.crt') }
    const config = {
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'admin', user: { token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
      'current-context': 'test',
    }
    writeFileSync(this.kubeconfig, JSON.stringify(config), { mode: 0o600 })
    const etcdFlags = {
      'data-dir': path('etcd'),
      'unsafe-no-fsync': true,
      'listen-client-urls': etcd,
      'advertise-client-urls': etcd,
      'listen-peer-urls': peers,
      'initial-advertise-peer-urls': peers,
      'initial-cluster': `default=${peers}`,
    }
    const serverFlags = {
      'etcd-servers': etcd,
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'endpoint-reconciler-type': 'none',
      'secure-port': port,
      'cert-dir': this.#folder,
      'token-auth-file': path('tokens.csv'),
      'authorization-mode': 'RBAC',
      'service-cluster-ip-range': '10.96.0.0/16',
      'service-account-issuer': 'https://kubernetes.default.svc',
      'service-account-key-file': path('accounts.key'),
      'service-account-signing-key-file': path('accounts.key'),
    }
    for (const [name, given] of Object.entries({ etcd: etcdFlags, 'kube-apiserver': serverFlags })) {
      const program = new Program(`chart-${name}`, [join(this.#programs, name), ...flags(given)])
      defer(() => program.stop('SIGKILL'))
    }
    await eventually(async () => {
      const options = { ca: readFileSync(path('apiserver.crt')), headers: { authorization: `Bearer ${token}` } }
      const [response] = await once(get(`${cluster.server}/readyz`, options), 'response')
      assert.equal(response.resume().statusCode, 200)
    }, 120_000)
  }

  /** Rejects also if the server warns, as it does of pods that break the Pod Security Standard of their namespace. */
  async kubectl(args: readonly string[], input = ''): Promise<string> {
    const own = ['--kubeconfig', this.kubeconfig, '--cache-dir', join(this.#folder, 'cache'), '--warnings-as-errors']
    return (await runOrThrow(join(this.#programs, 'kubectl'), [...own, ...args], { input })).stdout
  }
}
