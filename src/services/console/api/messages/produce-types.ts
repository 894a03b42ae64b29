/** The JSON that tells the Produce dialog about the formats of a topic and about a schema. */
import type { ContentInput, Part } from '../../../../serde/types.js'

export type InputChoice = Omit<ContentInput, 'text'>

export interface TopicFormats extends Readonly<Record<Part, InputChoice>> {
  /** The error that prevented finding out whether the topic has schemas. */
  readonly problem?: string | undefined
}

export interface TemplateRequest {
  readonly subject: string
  /** Defaults to the latest version of the subject. */
  readonly schemaId?: number | undefined
  readonly message?: string | undefined
}

export interface SchemaTemplate {
  readonly type: 'AVRO' | 'JSON' | 'PROTOBUF'
  readonly schemaId: number
  /** The Protobuf messages from which a producer can choose. */
  readonly messages: readonly string[]
  /** JSON with an example value in each field. Null if no example can be generated for the schema. */
  readonly template: string | null
}
