# Prints the first argument that is an executable file, if there is one.
for file; do
  if [ -f "$file" ] && [ -x "$file" ]; then
    printf %s "$file"
    break
  fi
done
