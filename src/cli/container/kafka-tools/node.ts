/** The tools with which an entry point formats and starts its own node, from a properties file. */
import { randomBytes } from 'node:crypto'
import { usage } from '../../../kafka-client/failure.js'
import { type LocalTask, printing, type Tool, type ToolArguments } from './tool.js'

export const kafkaStorage: Tool = {
  options: {
    flags: ['ignore-formatted', 'standalone', 'no-initial-controllers'],
    values: ['config', 'cluster-id', 'release-version', 'feature', 'initial-controllers'],
    secrets: ['add-scram'],
  },
  shortNames: {
    c: 'config',
    t: 'cluster-id',
    S: 'add-scram',
    g: 'ignore-formatted',
    r: 'release-version',
    f: 'feature',
    s: 'standalone',
    I: 'initial-controllers',
    N: 'no-initial-controllers',
  },
  supported: 'format and random-uuid',
  instead: 'ottla format',
  taskOf: args => {
    if (args.operands[0] === 'format') return format(args)
    args.expectOperands('random-uuid')
    // Like Kafka, avoid a dash at the beginning, with which the id would look like a flag.
    return printing(randomBytes(16).toString('base64url').replace(/^-/, 'A'))
  },
}

function format(args: ToolArguments): LocalTask {
  args.expectOperands('format')
  args.expectNoneWith('no-initial-controllers', 'initial-controllers')
  const [file, clusterId, releaseVersion] = ['config', 'cluster-id', 'release-version'].map(name => args.one(name))
  if (file === undefined || clusterId === undefined) throw usage('format needs --config and --cluster-id')
  const features = args.pairs('feature')
  if (features.some(([, level]) => !/^\d+$/.test(level))) throw usage('--feature expects name=level')
  const initialControllers = args.has('no-initial-controllers') ? (false as const) : args.one('initial-controllers')
  const options = {
    override: {},
    clusterId,
    addScram: args.all('add-scram'),
    ignoreFormatted: args.has('ignore-formatted'),
    feature: Object.fromEntries(features),
    standalone: args.has('standalone'),
    ...(releaseVersion !== undefined && { releaseVersion }),
    ...(initialControllers !== undefined && { initialControllers }),
  }
  return async () => (await import('../../node/format.js')).format(file, options)
}

export const kafkaServerStart: Tool = {
  options: { secrets: ['override'] },
  supported: 'FILE and --override, in the foreground',
  instead: 'ottla start',
  taskOf: args => {
    const [file = 'FILE'] = args.operands
    args.expectOperands(file)
    const override = Object.fromEntries(args.pairs('override'))
    return async () => (await import('../docker-start.js')).startFromFile(file, override)
  },
}
