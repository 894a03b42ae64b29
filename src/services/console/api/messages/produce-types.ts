/** What the dialog for producing learns about a topic and a schema. */
import type { ContentInput, Part } from '../../../../serde/types.js'

export type InputChoice = Omit<ContentInput, 'text'>

export interface TopicFormats extends Readonly<Record<Part, InputChoice>> {
  /** Why it is not known whether the topic has schemas. */
  readonly problem?: string | undefined
}

export interface TemplateRequest {
  readonly subject: string
  /** Without it, the latest version of the subject applies. */
  readonly schemaId?: number | undefined
  readonly message?: string | undefined
}

export interface SchemaTemplate {
  readonly type: 'AVRO' | 'JSON' | 'PROTOBUF'
  readonly schemaId: number
  /** The Protobuf messages from which a producer can choose. */
  readonly messages: readonly string[]
  /** JSON with an example value in each field. Null if the schema has no value or is too large for one. */
  readonly template: string | null
}
