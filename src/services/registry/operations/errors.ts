/** The error codes and texts of Confluent's API. Its typos are kept, because some clients compare the texts. */

export class RegistryError extends Error {
  override readonly name = 'RegistryError'
  /** Confluent's error code, such as 40401. Its first three digits are the HTTP status. */
  readonly code: number

  constructor(code: number, message: string) {
    super(message)
    this.code = code
  }

  get status(): number {
    return this.code < 1000 ? this.code : Math.floor(this.code / 100)
  }
}

const INVALID_SCHEMA = 42201
const SOFT_DELETED = 'was soft deleted.Set permanent=true to delete permanently'
const NOT_SOFT_DELETED = 'was not deleted first before being permanently deleted'

export function isInvalidSchema(error: unknown): error is RegistryError {
  return error instanceof RegistryError && error.code === INVALID_SCHEMA
}

export const errors = {
  badRequest: (message: string) => new RegistryError(400, message),
  denied: (message: string) => new RegistryError(40301, message),
  notFound: () => new RegistryError(404, 'HTTP 404 Not Found'),
  subjectNotFound: (subject: string) => new RegistryError(40401, `Subject '${subject}' not found.`),
  versionNotFound: (version: number) => new RegistryError(40402, `Version ${version} not found.`),
  schemaNotFound: (id?: number | string) =>
    new RegistryError(40403, id === undefined ? 'Schema not found' : `Schema ${id} not found`),
  subjectSoftDeleted: (subject: string) => new RegistryError(40404, `Subject '${subject}' ${SOFT_DELETED}`),
  subjectNotSoftDeleted: (subject: string) => new RegistryError(40405, `Subject '${subject}' ${NOT_SOFT_DELETED}`),
  versionSoftDeleted: (subject: string, version: number) =>
    new RegistryError(40406, `Subject '${subject}' Version ${version} ${SOFT_DELETED}`),
  versionNotSoftDeleted: (subject: string, version: number) =>
    new RegistryError(40407, `Subject '${subject}' Version ${version} ${NOT_SOFT_DELETED}`),
  noConfig: (subject: string) =>
    new RegistryError(40408, `Subject '${subject}' does not have subject-level compatibility configured`),
  noMode: (subject: string) =>
    new RegistryError(40409, `Subject '${subject}' does not have subject-level mode configured`),
  notAcceptable: () => new RegistryError(406, 'HTTP 406 Not Acceptable'),
  incompatible: (subject: string, reasons: readonly string[]) =>
    new RegistryError(
      409,
      'Schema being registered is incompatible with an earlier schema for subject ' +
        `"${subject}", details: [${reasons.join(', ')}]`,
    ),
  unsupportedMediaType: () => new RegistryError(415, 'HTTP 415 Unsupported Media Type'),
  unprocessable: (message: string) => new RegistryError(422, message),
  unsupported: (what: string) => new RegistryError(422, `Ottla's schema registry does not support ${what}`),
  invalidSchema: (message: string) => new RegistryError(INVALID_SCHEMA, message),
  invalidVersion: (version: string) =>
    new RegistryError(
      42202,
      `The specified version '${version}' is not a valid version id. ` +
        'Allowed values are between [1, 2^31-1] and the string "latest"',
    ),
  invalidLevel: () =>
    new RegistryError(
      42203,
      'Invalid compatibility level. Valid values are none, backward, forward, full, ' +
        'backward_transitive, forward_transitive, and full_transitive',
    ),
  invalidMode: () => new RegistryError(42204, 'Invalid mode. Valid values are READWRITE, READONLY, and IMPORT.'),
  notPermitted: (message: string) => new RegistryError(42205, message),
  referenced: (subject: string, version: number) =>
    new RegistryError(
      42206,
      `One or more references exist to the schema {magic=1,keytype=SCHEMA,subject=${subject},version=${version}}.`,
    ),
  invalidSubject: (subject: string) => new RegistryError(42208, `The specified subject '${subject}' is not a valid.`),
  tooLarge: (detail: string) =>
    new RegistryError(42209, `Register operation failed because schema is too large: ${detail}`),
  invalidRules: (message: string) => new RegistryError(42210, message),
  storeFailed: (message: string) => new RegistryError(50001, message),
  timedOut: (message: string) => new RegistryError(50002, message),
}
