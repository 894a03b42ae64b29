/** The SASL settings are invalid. The message names the option and the remedy, and contains no secret. */
export class SaslConfigError extends Error {
  override readonly name = 'SaslConfigError'
}
