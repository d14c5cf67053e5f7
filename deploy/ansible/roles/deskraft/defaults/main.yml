# Required: deskraft_files, the folder that `deskraft init --host` wrote, and deskraft_package, the .deb. Both are on the control machine.
deskraft_id: "{{ inventory_hostname }}"
deskraft_config: "{{ lookup('ansible.builtin.file', deskraft_files ~ '/cluster.yml') | from_yaml }}"
deskraft_ready_retries: 450  # two seconds apart; indexing a large archive takes minutes
