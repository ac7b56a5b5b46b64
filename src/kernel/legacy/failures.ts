// Finds the code of a launch failure in the message of an earlier release's agent, which sends no label.

export function launchFailureInMessage(message: string): string | undefined {
  if (message.includes("(image-not-found)")) return "image-not-found";
  if (message.includes("cannot use the image ")) return "image-unusable";
  if (!message.startsWith("Failed to launch")) return undefined;
  if (message.startsWith("Failed to launch container: Failed to fetch")) return "fetch-failed";
  return /^Failed to launch container \(([\w-]+)\): /.exec(message)?.[1] ?? "launch-failed";
}
