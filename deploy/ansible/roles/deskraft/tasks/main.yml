- name: Look for restored data on the control machine
  ansible.builtin.find: {paths: "{{ deskraft_folder }}/members", patterns: "*.data", file_type: directory, recurse: true, depth: 2}
  delegate_to: localhost
  become: false
  register: deskraft_restored

- name: Stop while restored data is waiting
  ansible.builtin.fail:
    msg: >-
      {{ deskraft_restored.files[0].path }} holds restored data, which this role does not deliver: fresh hosts would found an
      empty cluster. Start the nodes as docs/operating/runbook/restore.md says.
  when: deskraft_restored.matched > 0

- name: Find out whether the node serves
  ansible.builtin.uri:
    url: "http://{{ deskraft_config.nodes[deskraft_id].api }}/readyz"
    use_proxy: false
  register: deskraft_before
  failed_when: false
  check_mode: false

- name: Change a serving node only while all nodes are ready
  ansible.builtin.include_tasks: ready.yml
  vars: {deskraft_wait_for: "{{ deskraft_config.nodes | list }}"}
  when: deskraft_before.status == 200

- name: Change a serving node only while the cluster can spare it  # the cluster may have more nodes than cluster.yml lists
  ansible.builtin.include_tasks: may_fail.yml
  when: deskraft_before.status == 200 and not ansible_check_mode

- name: Copy the package
  ansible.builtin.copy: {src: "{{ deskraft_package }}", dest: /var/cache/deskraft.deb, mode: "0644"}

- name: Install the package
  block:
    - name: Install it with apt
      ansible.builtin.apt: {deb: /var/cache/deskraft.deb}
  rescue:
    - name: Stop without the package
      ansible.builtin.fail:
        msg: >-
          The package was not installed; the error above says why. This role does not install the Python that it
          needs: see docs/operating/runbook/python.md.

- name: Make the folders for the files that cluster.yml names
  ansible.builtin.file: {path: "/etc/deskraft/{{ item }}", state: directory, owner: deskraft, group: deskraft, mode: "0700"}
  loop: "{{ deskraft_named_files | map('dirname') | select | unique | list }}"

- name: Copy configuration, secrets and certificates
  ansible.builtin.copy:
    src: "{{ deskraft_files }}/{{ item }}"
    dest: /etc/deskraft/{{ item }}
    owner: deskraft
    group: deskraft
    mode: "0600"
    # The host's copy of any other file may be newer, such as a replaced S3 key.
    force: "{{ item in deskraft_required_files + deskraft_tls_files }}"
  loop: "{{ (deskraft_required_files + deskraft_named_files) | unique | list }}"
  diff: false  # it would print secrets
  notify: Restart deskraft

- name: Check them before a restart
  ansible.builtin.command: >-
    systemd-run --wait --pipe --collect --uid=deskraft --property=EnvironmentFile=/etc/deskraft/environment
    deskraft node --config /etc/deskraft/cluster.yml --id {{ deskraft_id }} --check
  changed_when: false

- name: Restart if anything has changed
  ansible.builtin.meta: flush_handlers

- name: Start the node, now and at boot
  ansible.builtin.systemd: {name: "deskraft@{{ deskraft_id }}", state: started, enabled: true}

- name: Wait before the next host  # not in a new cluster, which is ready only when all its nodes run
  ansible.builtin.include_tasks: ready.yml
  when: deskraft_before.status == 200
