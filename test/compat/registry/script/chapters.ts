import { avroSteps } from './avro.js'
import { metadata, rules, tags } from './contracts.js'
import { jsonSteps } from './json.js'
import { protobufSteps } from './protobuf.js'
import { referencesIn } from './references.js'
import { configs, contexts, levels, modes } from './settings.js'
import type { Step } from './step.js'
import { deletion, http, subjects } from './subjects.js'

export type Chapters = Readonly<Record<string, readonly Step[]>>

/** The features that Karapace 4.1.4 has, too. It cannot refer to a deleted version, as the last step does. */
export const BASIC: Chapters = { subjects, deletion, references: referencesIn('protobuf').slice(0, -1), levels }

/** Writes each kind of record to `_schemas`. */
export const STORED: Chapters = {
  ...BASIC,
  references: (['avro', 'json', 'protobuf'] as const).flatMap(referencesIn),
  configs,
  modes,
  contexts,
  metadata,
}

export const FORMATS: Chapters = { avro: avroSteps, json: jsonSteps, protobuf: protobufSteps }

/** The whole script. It runs in this order on an empty registry. */
export const SCRIPT: Chapters = { ...STORED, tags, rules, http, ...FORMATS }
