import { parseArgs } from 'node:util'
import { cacheDirectory, logDirectory } from '../../harness/folders.js'
import { endAllProcesses } from '../../harness/process.js'
import { installPrograms } from '../mixed/programs.js'
import type { NodeGroup } from '../node-group.js'
import { PrintedResults } from '../printed-results.js'
import { installLibraries, javaClient } from './clients.js'
import { clusterChecks } from './cluster.js'
import type { SecurityContext } from './context.js'
import { embeddedChecks } from './embedded.js'
import { guideChecks } from './guide.js'
import { JavaTools } from './java-tools.js'
import { quotaChecks, sessionChecks } from './limits.js'
import { loginOf } from './login.js'
import { matrixChecks } from './matrix.js'
import { mixedChecks } from './mixed.js'
import { securedPlan, withNodes } from './plan.js'
import { toolChecks } from './tools.js'

type Part = (context: SecurityContext) => Promise<void>

const parts: Readonly<Record<string, Part>> = {
  clients: onOneNode('clients', matrixChecks),
  sessions: onOneNode('sessions', sessionChecks),
  quotas: onOneNode('quotas', quotaChecks),
  tools: onOneNode('tools', toolChecks),
  embedded: embeddedChecks,
  guide: guideChecks,
  cluster: clusterChecks,
  mixed: mixedChecks,
}

const usage = `npm run compat -- security [options]

Tests TLS, SASL, ACLs and quotas with real clients, Kafka's tools and nodes of Apache Kafka. With UPDATE=1, the part
clients rewrites its table in docs/internals/client-logins.md.

  --only A,B   only run these parts: ${Object.keys(parts).join(', ')}
  --kafka      test Apache Kafka in the parts that allow it, to validate the checks themselves
  --install    only install what is needed

Everything is installed into ${cacheDirectory}. Set OTTLA_COMPAT to use another folder.
`

/** `npm run compat -- security`. Returns the exit status. */
export async function securityMain(args: readonly string[]): Promise<number> {
  const options = {
    only: { type: 'string', default: Object.keys(parts).join() },
    kafka: { type: 'boolean', default: false },
    install: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  } as const
  const { values } = parseArgs({ args: [...args], options })
  if (values.help) {
    process.stdout.write(usage)
    return 0
  }
  const chosen = values.only.split(',')
  const unknown = chosen.find(name => !Object.hasOwn(parts, name))
  if (unknown !== undefined) throw new Error(`unknown part ${unknown}; there are ${Object.keys(parts).join(', ')}`)
  await installPrograms()
  const libraries = await installLibraries()
  if (values.install) return 0
  const tools = new JavaTools()
  const interrupt = () => {
    endAllProcesses()
    tools.end()
    process.exit(130)
  }
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt)
  const results = new PrintedResults()
  const shared = { bootstrap: '', prefix: '', match: '', tools, libraries, clients: [...libraries, javaClient(tools)] }
  for (const name of chosen) {
    const report: SecurityContext['report'] = result => results.report({ ...result, check: `${name}: ${result.check}` })
    await parts[name]!({ ...shared, kind: values.kafka ? 'kafka' : 'ottla', report }).catch((error: Error) =>
      report({ check: 'the part runs to the end', tookMs: 0, error: error.stack ?? error.message }),
    )
  }
  tools.end()
  return results.end(`${logDirectory}/security-*.log`)
}

function onOneNode(name: string, checks: (context: SecurityContext, nodes: NodeGroup) => Promise<void>): Part {
  return context =>
    withNodes(securedPlan(name, [{ kind: context.kind, id: 1, roles: 'broker,controller' }]), async nodes => {
      await context.tools.allowAlice(loginOf(nodes, 'admin'))
      await context.tools.untilGroupsWork(loginOf(nodes, 'alice'))
      await checks(context, nodes)
    })
}
