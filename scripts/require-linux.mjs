// Runs before `npm start`, whose launcher is a shell script. Plain JavaScript, for any Node.
const ADVICE = {
  darwin: "On macOS, run it in a Linux VM, for example with Lima, Multipass or UTM.",
  win32:
    'On Windows, run it in WSL2: run "wsl --install", then clone the repository and install Node inside WSL2.',
};

if (process.platform !== "linux") {
  console.error("npm start runs a local cluster, and Tepui's agents need Linux.");
  console.error(ADVICE[process.platform] ?? "Run it in a Linux VM.");
  process.exit(1);
}
