import { join, resolve } from 'node:path'
import { parseAllDocuments } from 'yaml'
import { type Finished, outputOf, run } from '../../harness/process.js'

export const CHART = resolve('deploy/helm/ottla')
export const NAMESPACE = 'shop'

export interface Manifest {
  readonly kind: string
  readonly metadata: { readonly name: string }
  readonly data?: Readonly<Record<string, string>>
  // biome-ignore lint/suspicious/noExplicitAny: the API server checks the form of the objects
  readonly spec?: any
}

export interface Release {
  readonly name?: string
  readonly chart?: string
  readonly values?: object
  /** The version of Kubernetes. */
  readonly version?: string
  /** The custom resources that the cluster has, as `GROUP/VERSION/KIND`. */
  readonly kinds?: readonly string[]
}

export class Helm {
  readonly #program: string
  readonly #env: Readonly<Record<string, string>>

  constructor(programs: string, folder: string, kubeconfig: string) {
    this.#program = join(programs, 'helm')
    const homes = ['HELM_CACHE_HOME', 'HELM_CONFIG_HOME', 'HELM_DATA_HOME', 'KUBECACHEDIR']
    this.#env = { KUBECONFIG: kubeconfig, ...Object.fromEntries(homes.map(name => [name, join(folder, name)])) }
  }

  /** `values` go to standard input. */
  run(args: readonly string[], values: object = {}): Promise<Finished> {
    // YAML allows no control characters, and takes U+0085 for a line break.
    const input = JSON.stringify(values).replace(/[\x7f-\x9f]/g, text => `\\u00${text.charCodeAt(0).toString(16)}`)
    return run(this.#program, [...args, '--namespace', NAMESPACE], { env: this.#env, input })
  }

  async succeed(args: readonly string[], values?: object): Promise<string> {
    return outputOf(`helm ${args.join(' ')}`, await this.run(args, values))
  }

  async render({ name = 'k', chart = CHART, values, version = '1.34.0', kinds = [] }: Release): Promise<Manifest[]> {
    const cluster = ['--kube-version', version, ...kinds.flatMap(kind => ['--api-versions', kind])]
    const text = await this.succeed(['template', name, chart, ...cluster, '--values', '-'], values)
    // Kubernetes reads YAML 1.1, in which words such as `no` are booleans.
    return parseAllDocuments(text, { version: '1.1' }).flatMap(document => {
      if (document.errors.length > 0) throw document.errors[0]
      return (document.toJS() as Manifest | null) ?? []
    })
  }
}

export function only(manifests: readonly Manifest[], kind: string, suffix = ''): Manifest {
  const found = manifests.filter(one => one.kind === kind && one.metadata.name.endsWith(suffix))
  if (found.length !== 1) throw new Error(`expected one ${kind} *${suffix}, but found ${found.length}`)
  return found[0]!
}
