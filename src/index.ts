/// <reference lib="esnext.disposable" preserve="true" />
/**
 * The library's entry point: runs a broker or a cluster in the calling process. The exported types avoid Node.js types,
 * so that users do not need @types/node.
 */

export { ConfigError, OperationError, RefusedError, StartError, TimeoutError } from './base/errors.js'
export type { Logger } from './runtime/logger.js'
export type {
  Trace,
  TracedMessage,
  TracedRebalance,
  TracedRequest,
  TraceOptions,
} from './services/trace/trace-types.js'
export type {
  CheckAllowance,
  CheckedScenario,
  CheckFinding,
  CheckOptions,
  CheckReport,
  CheckScenario,
  CheckVerdict,
} from './testing/check/check-types.js'
export type { RestoreArgument, SeedPath } from './testing/control-options.js'
export type { TestControls } from './testing/controls/control-types.js'
export type {
  ConsumedOptions,
  EvictOptions,
  GroupDefinition,
  GroupOffset,
  GroupStableOptions,
  ProduceOptions,
  RecordContent,
  RecordMetadata,
  RecordPosition,
  RecordsByTopic,
  RecordsOptions,
  RecordsWithOptions,
  RecordToProduce,
  RewindOptions,
  StableGroup,
  StableGroupMember,
  TopicDefinition,
  TopicDefinitions,
  TopicRecord,
  WaitOptions,
} from './testing/controls/data/data-types.js'
export type { Fault, FaultOptions, HitOptions } from './testing/controls/faults/fault-types.js'
export type { BrokerClock, Snapshot } from './testing/controls/lifecycle/lifecycle-types.js'
export type {
  ContentFormat,
  ContentWith,
  SchemaDefinitions,
  SchemaInput,
  SubjectDefinition,
} from './testing/controls/schemas/schema-types.js'
export type { ConsoleLogger } from './testing/logger.js'
export type { BrokerOptions, OptionValue } from './testing/option-texts.js'
export type { ClientCertificate, EmbeddedTls, SecurityOptions } from './testing/security-options.js'
export type { EmbeddedBroker, StartBrokerOptions } from './testing/start-broker.js'
export { startBroker } from './testing/start-broker.js'
export type { AddNodeOptions, ClusterNode, EmbeddedCluster, StartClusterOptions } from './testing/start-cluster.js'
export { startCluster } from './testing/start-cluster.js'
export type { AclOperationName, AclRule } from './tools/apply/file/acl-types.js'
