// Emits a process warning, which Node prints, for problems that no event handler receives.

export function warn(code: string, message: string): void {
  process.emitWarning(message, { type: "TepuiWarning", code });
}
