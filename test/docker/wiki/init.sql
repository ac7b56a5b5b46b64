create table pages (title text primary key); insert into pages values ('Home');
