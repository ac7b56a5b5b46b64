# Thaws the cgroups whose files are the arguments, if the input ends without a line.
trap '' HUP INT TERM
read -r _ || for file; do case $file in */freezer.state) echo THAWED;; *) echo 0;; esac > "$file"; done
