alter table pages add column if not exists views integer not null default 0;
