/** Escapes a user name for SCRAM and OAUTHBEARER (RFC 5801). */
export function encodeSaslName(name: string): string {
  return name.replaceAll('=', '=3D').replaceAll(',', '=2C')
}

/** Unescapes a user name of SCRAM or OAUTHBEARER. Returns null if the text is not correctly escaped. */
export function decodeSaslName(text: string): string | null {
  return /=(?!2C|3D)|\0/.test(text) ? null : text.replaceAll('=2C', ',').replaceAll('=3D', '=')
}
